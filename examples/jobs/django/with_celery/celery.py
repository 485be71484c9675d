import os

from celery import Celery

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")
celery = Celery(broker=os.environ["BROKER_URL"], include=["with_celery.tasks"])
