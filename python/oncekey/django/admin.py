"""The page "Unknown operations" in Django's admin, on which a superuser lists and resolves them.

Only the admin imports this module. To add the page to another site, call
`site.register(UnknownOperation, UnknownOperationAdmin)`.
"""

import json
import re
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from hashlib import sha256
from typing import TYPE_CHECKING, Any, TypedDict
from urllib.parse import urlencode

from django import forms
from django.apps.registry import Apps
from django.conf import settings as django_settings
from django.contrib import admin, messages
from django.core.exceptions import PermissionDenied
from django.db import Error, connections, models, transaction
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.urls import URLPattern, re_path, reverse

import oncekey
from oncekey._errors import describe, describe_cause
from oncekey.django._commands import commands_for
from oncekey.django._search import parse_query, readable, search
from oncekey.django._settings import configuration

__all__ = ["UnknownOperation", "UnknownOperationAdmin"]

_RESOLVED = {
    "completed": "Operation {id} is resolved as completed. Retries get your response.",
    "failed": "Operation {id} is resolved as failed. The next retry executes it.",
}
_REPEATED = "Operation {id} was resolved as {outcome} when you first sent this form. You sent it more than once."

# The start of the error with which `oncekey.resolve` rejects the outcome `failed`. The reason follows.
_MUST_BE_COMPLETED = 'the argument "outcome" must be completed, since '

if TYPE_CHECKING:
    _ModelAdmin = admin.ModelAdmin["UnknownOperation"]
else:
    _ModelAdmin = admin.ModelAdmin  # Only the type stubs make it generic.


class UnknownOperation(models.Model):
    """A placeholder model without a table. The page needs one, because the admin lists only models."""

    class Meta:
        # Use a separate app registry. In the project's registry, this model would need a migration, and would get
        # permissions that have no effect.
        apps = Apps()
        app_label = "oncekey"
        managed = False


class _StaleError(Exception):
    """The operation has changed since the operator saw it."""


class _NoReceiptError(Exception):
    """The operator has not resolved this version of the operation on the page."""


class _Receipt(TypedDict):
    """What the page saves together with a resolution, because the site's role may be unable to read the audit log."""

    outcome: str
    digest: str  # A hash of the form's values, which tells a repeated form from another one.


class _FailedForm(forms.Form):
    must_be_completed = (
        False  # Whether the database has rejected the outcome, so that the page links to the other form.
    )

    reason = forms.CharField(
        max_length=1000,
        help_text="What you have checked. It goes into the audit log, with your name.",
        widget=forms.TextInput(attrs={"class": "vLargeTextField"}),
    )
    is_confirmed = forms.BooleanField(label="The request is no longer running, and it had no effect.")


class _CompletedForm(_FailedForm):
    status = forms.IntegerField(min_value=200, max_value=599, help_text="The HTTP status, such as 201.")
    headers = forms.CharField(
        required=False,
        initial="Content-Type: application/json",
        help_text="One per line. A replay omits those that describe a single transfer, such as Date or Content-Length.",
        widget=forms.Textarea(attrs={"class": "vLargeTextField", "rows": 2}),
    )
    body = forms.CharField(required=False, strip=False, widget=forms.Textarea({"class": "vLargeTextField", "rows": 6}))
    is_confirmed = forms.BooleanField(
        label="The request is no longer running, and this is the response for its caller."
    )

    field_order = ("status", "headers", "body", "reason", "is_confirmed")

    def clean_headers(self) -> dict[str, list[str]]:
        headers: dict[str, list[str]] = {}
        for line in filter(str.strip, self.cleaned_data["headers"].split("\n")):
            name, colon, value = line.partition(":")
            if not colon:
                raise forms.ValidationError("Write each header as “Name: value”.")
            headers.setdefault(name.strip().lower(), []).append(value.strip())
        # Reject two headers of a copied response. One could hand over a session, and the other misdescribes this body.
        if headers.keys() & {"set-cookie", "content-encoding"}:
            raise forms.ValidationError("Remove Set-Cookie and Content-Encoding, which fit only the original response.")
        return headers

    def clean_body(self) -> str | None:
        """Returns the body, and checks it against the status and the type. Every retry would get a typing error."""
        body: str = self.cleaned_data["body"].replace("\r\n", "\n")
        content_type, *other_types = self.cleaned_data.get("headers", {}).get("content-type", [""])
        if other_types:
            return body  # `resolve` rejects the second type. Checking the body against the first would blame the body.
        if self.cleaned_data.get("status") in (204, 304):
            if body.strip():
                raise forms.ValidationError("A response with this status has no body. Clear it, or change the status.")
            return None
        if content_type.partition(";")[0].strip().lower().endswith(("/json", "+json")):
            try:
                json.dumps(json.loads(body), allow_nan=False)  # Python reads NaN, which clients do not.
            except ValueError as error:
                raise forms.ValidationError(f"The Content-Type is JSON, but the body is not: {error}.") from None
            except RecursionError:
                raise forms.ValidationError("The JSON is nested too deeply to be checked.") from None
        elif body and not content_type and "headers" in self.cleaned_data:
            raise forms.ValidationError("A body needs a Content-Type among the headers.")
        return body or None


@admin.register(UnknownOperation)
class UnknownOperationAdmin(_ModelAdmin):
    """The admin page. It replaces all the views of `ModelAdmin`, which would query a table, with two of its own."""

    def has_module_permission(self, request: HttpRequest) -> bool:
        return self.has_view_permission(request)

    def has_view_permission(self, request: HttpRequest, obj: object = None) -> bool:
        """Allows only active superusers, and with django-tenants only those of the public schema.

        The records belong to all users and tenants, so neither a model permission nor a tenant's superuser is enough.
        """
        user = request.user
        return user.is_active and getattr(user, "is_superuser", False) and _is_public_schema(request)

    def has_add_permission(self, request: HttpRequest) -> bool:
        return False

    def has_change_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False

    def has_delete_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False

    def get_urls(self) -> list[URLPattern]:
        resolution = r"^(?P<operation_id>[0-9a-f-]{36})/(?P<version>-?[0-9.]+)/(?P<outcome>completed|failed)/$"
        protect = self.admin_site.admin_view  # `admin_view` checks the login and the CSRF token, and forbids caching.
        # Commit a resolution inside the view. `ATOMIC_REQUESTS` would commit it after its success has been reported.
        resolve_view = protect(self.resolve_view)
        for alias in connections:
            resolve_view = transaction.non_atomic_requests(alias)(resolve_view)
        return [
            re_path(r"^$", protect(self.changelist_view), name="oncekey_unknownoperation_changelist"),
            re_path(resolution, resolve_view, name="oncekey_unknownoperation_resolve"),
        ]

    def changelist_view(self, request: HttpRequest, extra_context: dict[str, Any] | None = None) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        query = request.GET.get("q", "")
        typed = parse_query(query) if query.strip() else ""
        options = {"include_errors": request.GET.get("status") == "5xx", "include_similar": "similar" in request.GET}
        context: dict[str, Any] = {"title": "Unknown operations", **(extra_context or {})}
        context |= {"query": query, "term": readable(typed), **options}
        context["search_parameters"] = urlencode({name: request.GET[name] for name in request.GET if name != "after"})
        try:
            result = context["result"] = search(typed, after=_parse_position(request.GET.get("after", "")), **options)
            context["commands"] = commands_for(result.lookup_id)
        except (oncekey.ConfigurationError, Error) as error:
            return self._render(request, "oncekey/unknown_operations.html", {**context, "error": describe(error)})
        context["operations"] = [_shown(vars(each), version=_version(each)) for each in result.operations]
        context["records"] = [_shown_record(each) for each in result.unlisted]
        return self._render(request, "oncekey/unknown_operations.html", context)

    def resolve_view(self, request: HttpRequest, operation_id: str, version: str, outcome: str) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        form_class = _CompletedForm if outcome == "completed" else _FailedForm
        form = form_class(request.POST if request.method == "POST" else None)
        config = configuration()
        context = {"title": f"Resolve as {outcome}", "outcome": outcome, "form": form, "id": operation_id}
        context["needs_key"] = config.covers(request.path_info) and config.settings.requires_key("POST")
        # Compare the cause that the form showed too, because an attempt that outlasts its lease can still change it.
        seen = (operation_id, version, request.POST.get("cause"))
        operator = request.user.get_username()
        try:
            with suppress(_StaleError):
                if form.is_valid() and (message := _submit(form, seen, outcome, operator)):
                    return self._back_to_list(request, message)
                context["operation"] = _shown(vars(_find(*seen)))
                context["commands"] = commands_for(operation_id)
                return self._render(request, "oncekey/resolve_operation.html", context)
            # Find out whether the operator made the change. After Back and a reload, a browser sends a rejected form
            # again, and the page would otherwise say that a resolution was not saved although its correction was.
            if form.is_bound:
                context["saved_outcome"] = _saved_outcome(operation_id, version, operator)
            return self._render_present_state(request, operation_id, context)
        except (oncekey.OncekeyError, Error) as error:
            context["error"] = describe(error)
        return self._render(request, "oncekey/resolve_operation.html", context)

    def _render_present_state(self, request: HttpRequest, operation_id: str, context: dict[str, Any]) -> HttpResponse:
        """Shows what has become of an operation, in place of an outdated form.

        A redirect to the list would keep the browser's Back button from ever getting past this URL.
        """
        result = search(operation_id, include_errors=False)
        record = _shown_record(result.unlisted[0]) if result.lookup_id and result.unlisted else None
        state = {"result": result, "record": record, "commands": commands_for(operation_id)}
        context = {**context, **state, "title": "This operation has changed"}
        return self._render(request, "oncekey/changed_operation.html", context)

    def _render(self, request: HttpRequest, template: str, context: dict[str, Any]) -> HttpResponse:
        request.current_app = self.admin_site.name
        context["list_parameters"] = request.GET.urlencode()  # Every link keeps the search and the page.
        return TemplateResponse(request, template, {**self.admin_site.each_context(request), **context})

    def _back_to_list(self, request: HttpRequest, message: str) -> HttpResponse:
        self.message_user(request, message, messages.SUCCESS)
        url = reverse("admin:oncekey_unknownoperation_changelist", current_app=self.admin_site.name)
        return HttpResponseRedirect(f"{url}?{request.GET.urlencode()}".removesuffix("?"))


def _is_public_schema(request: HttpRequest) -> bool:
    """Returns whether the request is in the public schema of django-tenants. Without that package, returns True.

    It checks every connection, because the users may be in a different database than oncekey's records.
    """
    public = getattr(django_settings, "PUBLIC_SCHEMA_NAME", "public")
    holders = [getattr(request, "tenant", None), *connections.all(initialized_only=True)]
    return all(getattr(holder, "schema_name", public) == public for holder in holders)


def _parse_position(text: str) -> int | None:
    """Returns the `claim_no` after which a page starts, or None for the first page."""
    return int(text) if re.fullmatch(r"-?[0-9]{1,18}", text) else None


def _shown(record: dict[str, Any], **more: object) -> dict[str, Any]:
    """Returns a record's values for a template."""
    texts = {"scope": record["scope"], "request": f"{record['method']} {record['path']}".strip()}
    texts["explanation"] = describe_cause(record.get("cause", ""))
    return record | more | {name: readable(text) for name, text in texts.items()}


def _shown_record(record: dict[str, Any]) -> dict[str, Any]:
    return _shown(record, lease_end=datetime.fromisoformat(record["deadline"]))


def _version(operation: oncekey.UnknownOperation) -> str:
    """Returns a version for the resolve URL, which identifies the listed attempt and its recorded 5xx, if any.

    Without it, a page that was loaded earlier could resolve a newer attempt that the operator has not seen.
    """
    if operation.recorded_at is None:
        return str(operation.claim_no)
    return f"{operation.claim_no}.{operation.recorded_at:%Y%m%d%H%M%S%f}"


def _find(operation_id: str, version: str, cause: str | None) -> oncekey.UnknownOperation:
    """Returns the operation as the operator saw it, or raises `_StaleError`."""
    for operation in search(operation_id, include_errors="." in version).operations:
        if (str(operation.id), _version(operation)) == (operation_id, version) and cause in (None, operation.cause):
            return operation
    raise _StaleError


def _submit(form: _FailedForm, seen: tuple[str, str, str | None], outcome: str, operator: str) -> str | None:
    """Resolves the operation `seen` with a valid form. Returns a message, or None after adding an error to the form."""
    arguments = {name: value for name, value in form.cleaned_data.items() if name != "is_confirmed"}
    try:
        is_first = _resolve(*seen, outcome, operator, **arguments)
    except ValueError as error:
        # Leave out the name of the SQL function's argument, which the operator has never seen.
        reason = str(error).removeprefix(_MUST_BE_COMPLETED)
        form.must_be_completed = reason != str(error)
        form.add_error(None, f"Nothing was changed, because {reason}.")
        return None
    # A form can be sent again much later. Repeating its success would hide what a retry has done since.
    if not is_first and not _is_still_resolved(seen[0], seen[1], outcome):
        raise _StaleError
    return (_RESOLVED[outcome] if is_first else _REPEATED).format(id=seen[0], outcome=outcome)


def _is_still_resolved(operation_id: str, version: str, outcome: str) -> bool:
    """Returns whether the attempt that was resolved is still the latest one, and still has this outcome."""
    result = search(operation_id, include_errors=True)
    states = [(str(each.claim_no), "completed" if each.status else "unknown") for each in result.operations]
    states += [(str(each["claim_no"]), each["state"]) for each in result.unlisted]
    if not states and not result.can_read_table:
        return True  # This role can see only that the operation needs no resolution.
    return states == [(version.partition(".")[0], outcome)]


def _resolve(operation_id: str, version: str, cause: str | None, outcome: Any, operator: str, **arguments: Any) -> bool:
    """Calls `oncekey.resolve` once, however often a form is sent. Returns whether this was the first time.

    Raises `_StaleError` if anything but this same form has changed the operation.
    """
    receipt = _Receipt(outcome=outcome, digest=sha256(repr(arguments).encode()).hexdigest())
    is_first = False

    def apply(database: object) -> _Receipt:
        nonlocal is_first
        is_first = True
        if not oncekey.resolve(database, _find(operation_id, version, cause), outcome, operator=operator, **arguments):
            raise _StaleError
        return receipt

    # After a double click, the browser shows only the second response. Without the receipt, that request would find the
    # operation changed, and report that nothing was done.
    if _once(apply, operation_id, version, operator) != receipt:
        raise _StaleError
    return is_first


def _saved_outcome(operation_id: str, version: str, operator: str) -> str | None:
    """Returns the outcome as which `operator` has resolved this version on the page, if any. It changes nothing."""

    def give_up(_database: object) -> _Receipt:
        raise _NoReceiptError  # Raise instead of returning, or `once` would save the result as a receipt.

    with suppress(_NoReceiptError):
        return _once(give_up, operation_id, version, operator)["outcome"]
    return None


def _once(function: Callable[[object], _Receipt], operation_id: str, version: str, operator: str) -> _Receipt:
    """Returns the operator's receipt for this version. If there is none, calls `function` and saves its result."""
    key = repr((operation_id, version, operator)).encode()  # `once` stores only a hash of a key that is bytes.
    database = connections[configuration().alias]
    return oncekey.once(database, function, scope="Django's admin", key=key, join=True, sweep_interval=None)
