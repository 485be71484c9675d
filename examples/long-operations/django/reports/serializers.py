from rest_framework import serializers

from reports.models import Report


class ReportSerializer(serializers.ModelSerializer):
    topic = serializers.CharField(write_only=True)

    class Meta:
        model = Report
        fields = ("id", "topic", "status", "content")
