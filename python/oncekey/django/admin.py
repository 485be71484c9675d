"""The page "Unknown operations" in Django's admin, on which a superuser lists and resolves them.

Only the admin imports this module. To add the page to another site, call
`site.register(UnknownOperation, UnknownOperationAdmin)`.
"""

import json
from typing import TYPE_CHECKING, Any, Literal

from django import forms
from django.apps.registry import Apps
from django.conf import settings as django_settings
from django.contrib import admin, messages
from django.core.exceptions import PermissionDenied
from django.core.paginator import Paginator
from django.db import connections, models
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.urls import URLPattern, re_path, reverse

import oncekey
from oncekey._errors import describe_cause
from oncekey.django._settings import configuration

__all__ = ["UnknownOperation", "UnknownOperationAdmin"]

_PAGE_SIZE = 100

_STALE = (
    "Nothing was changed. Since that page was loaded, operation {id} has received an outcome, or another attempt has "
    "begun. If it is listed here, check it again."
)
_RESOLVED = {
    "completed": "Operation {id} is resolved as completed. Retries get your response.",
    "failed": "Operation {id} is resolved as failed. The next retry executes it.",
}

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


class _FailedForm(forms.Form):
    reason = forms.CharField(
        max_length=1000,
        help_text="What you have checked. It goes into the audit log, with your name.",
        widget=forms.TextInput(attrs={"class": "vLargeTextField"}),
    )
    is_confirmed = forms.BooleanField(label="The request is no longer running, and it had no effect.")

    def response(self) -> dict[str, Any]:
        """Returns the arguments of `oncekey.resolve` that describe the response."""
        return {}


class _CompletedForm(_FailedForm):
    status = forms.IntegerField(min_value=200, max_value=599, help_text="The HTTP status, such as 201.")
    headers = forms.CharField(
        required=False,
        initial="Content-Type: application/json",
        help_text="One header per line.",
        widget=forms.Textarea(attrs={"class": "vLargeTextField", "rows": 2}),
    )
    body = forms.CharField(required=False, widget=forms.Textarea(attrs={"class": "vLargeTextField", "rows": 6}))
    is_confirmed = forms.BooleanField(
        label="The request took effect or was refunded, and this is the response for its caller."
    )

    field_order = ("status", "headers", "body", "reason", "is_confirmed")

    def clean_headers(self) -> dict[str, list[str]]:
        headers: dict[str, list[str]] = {}
        for line in filter(str.strip, self.cleaned_data["headers"].splitlines()):
            name, colon, value = line.partition(":")
            if not colon:
                raise forms.ValidationError("Write each header as “Name: value”.")
            headers.setdefault(name.strip().lower(), []).append(value.strip())
        return headers

    def clean_body(self) -> bytes:
        """Returns the body, and checks that it is valid if it is declared as JSON.

        Every retry would get a typing error.
        """
        body: str = self.cleaned_data["body"].replace("\r\n", "\n")
        content_type = self.cleaned_data.get("headers", {}).get("content-type", [""])[0]
        is_json = content_type.partition(";")[0].strip().lower().endswith(("/json", "+json"))
        if is_json and self.cleaned_data.get("status") not in (204, 304):
            try:
                json.loads(body)
            except ValueError as error:
                raise forms.ValidationError(f"The Content-Type is JSON, but the body is not: {error}.") from None
        return body.encode()

    def response(self) -> dict[str, Any]:
        return {name: self.cleaned_data[name] for name in ("status", "headers", "body")}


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
        return [
            re_path(r"^$", protect(self.changelist_view), name="oncekey_unknownoperation_changelist"),
            re_path(resolution, protect(self.resolve_view), name="oncekey_unknownoperation_resolve"),
        ]

    def changelist_view(self, request: HttpRequest, extra_context: dict[str, Any] | None = None) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        context = {"title": "Unknown operations", **(extra_context or {})}
        include_errors = request.GET.get("status") == "5xx"
        try:
            operations = oncekey.list_unknown(_connection(), include_errors=include_errors)
        except oncekey.ConfigurationError as error:
            return self._render(request, "oncekey/unknown_operations.html", {**context, "error": error})
        query = request.GET.get("q", "").strip()
        found = [(each, _version(each), describe_cause(each.cause)) for each in operations if _matches(each, query)]
        page = Paginator(found, _PAGE_SIZE).get_page(request.GET.get("page"))
        context |= {"page": page, "query": query, "include_errors": include_errors}
        return self._render(request, "oncekey/unknown_operations.html", context)

    def resolve_view(
        self, request: HttpRequest, operation_id: str, version: str, outcome: Literal["completed", "failed"]
    ) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        operation = _find(operation_id, version)
        if operation is None:
            return self._back_to_list(request, _STALE.format(id=operation_id), messages.ERROR)

        form_class = _CompletedForm if outcome == "completed" else _FailedForm
        form = form_class(request.POST if request.method == "POST" else None)
        if form.is_valid():
            author = {"reason": form.cleaned_data["reason"], "operator": request.user.get_username()}
            try:
                is_resolved = oncekey.resolve(_connection(), operation, outcome, **author, **form.response())
            except ValueError as error:
                form.add_error(None, f"Nothing was changed, because {error}.")
            else:
                if is_resolved:
                    return self._back_to_list(request, _RESOLVED[outcome].format(id=operation_id), messages.SUCCESS)
                return self._back_to_list(request, _STALE.format(id=operation_id), messages.ERROR)

        config = configuration()
        context = {
            "title": f"Resolve as {outcome}",
            "operation": operation,
            "cause": describe_cause(operation.cause),
            "outcome": outcome,
            "form": form,
            "needs_key": config.covers(request.path_info) and config.settings.requires_key("POST"),
        }
        return self._render(request, "oncekey/resolve_operation.html", context)

    def _render(self, request: HttpRequest, template: str, context: dict[str, Any]) -> HttpResponse:
        request.current_app = self.admin_site.name
        return TemplateResponse(request, template, {**self.admin_site.each_context(request), **context})

    def _back_to_list(self, request: HttpRequest, message: str, level: int) -> HttpResponse:
        self.message_user(request, message, level)
        url = reverse("admin:oncekey_unknownoperation_changelist", current_app=self.admin_site.name)
        return HttpResponseRedirect(url)


def _is_public_schema(request: HttpRequest) -> bool:
    """Returns whether the request is in the public schema of django-tenants. Without that package, returns True.

    It checks every connection, because the users may be in a different database than oncekey's records.
    """
    public = getattr(django_settings, "PUBLIC_SCHEMA_NAME", "public")
    holders = [getattr(request, "tenant", None), *connections.all(initialized_only=True)]
    return all(getattr(holder, "schema_name", public) == public for holder in holders)


def _connection() -> object:
    return connections[configuration().alias]


def _matches(operation: oncekey.UnknownOperation, query: str) -> bool:
    return any(query in text for text in (str(operation.id), operation.scope, operation.route, operation.path))


def _version(operation: oncekey.UnknownOperation) -> str:
    """Returns a version for the resolve URL, which identifies the listed attempt and its recorded 5xx, if any.

    Without it, a page that was loaded earlier could resolve a newer attempt that the operator has not seen.
    """
    if operation.recorded_at is None:
        return str(operation.claim_no)
    return f"{operation.claim_no}.{operation.recorded_at:%Y%m%d%H%M%S%f}"


def _find(operation_id: str, version: str) -> oncekey.UnknownOperation | None:
    for operation in oncekey.list_unknown(_connection(), include_errors="." in version):
        if (str(operation.id), _version(operation)) == (operation_id, version):
            return operation
    return None
