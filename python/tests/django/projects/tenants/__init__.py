"""A project on django-tenants, whose tenants each have their own users."""
