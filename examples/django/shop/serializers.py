from decimal import Decimal

from rest_framework import serializers

from shop.models import Order


class ItemSerializer(serializers.Serializer):
    sku = serializers.CharField()
    qty = serializers.IntegerField(min_value=1)


class OrderSerializer(serializers.ModelSerializer):
    items = serializers.ListField(child=ItemSerializer(), allow_empty=False)
    amount = serializers.DecimalField(max_digits=17, decimal_places=2, min_value=Decimal("0.01"))
    currency = serializers.RegexField("^[A-Z]{3}$")

    class Meta:
        model = Order
        fields = ("order_id", "account_id", "items", "amount", "currency")
