"""An order's JSON. Amounts keep their spelling (`12.50` or `"12.50"`) and never become floats."""

import json
import re
from decimal import Decimal
from typing import Self

from pydantic import BaseModel, Field, StrictInt, ValidationError

from database import OrderRow


class InvalidOrderError(Exception):
    pass


class Item(BaseModel):
    sku: str = Field(min_length=1)
    qty: StrictInt = Field(ge=1)


class Order(BaseModel):
    items: list[Item] = Field(min_length=1)
    amount: str | Decimal
    currency: str = Field(pattern="^[A-Z]{3}$")

    @classmethod
    def parse(cls, body: bytes) -> Self:
        """FastAPI's own parser would turn `12.50` into a float."""
        try:
            order = cls.model_validate(json.loads(body, parse_float=Decimal))
        except ValidationError as error:
            first = error.errors()[0]
            raise InvalidOrderError(f"{'.'.join(map(str, first['loc'])) or 'order'}: {first['msg']}") from error
        except ValueError as error:
            raise InvalidOrderError("the body must be JSON") from error
        if not re.fullmatch(r"[0-9]{1,15}(\.[0-9]{1,15})?", str(order.amount)) or Decimal(order.amount) == 0:
            raise InvalidOrderError("the amount must be a positive decimal number, like 12.50")
        return order

    def to_json(self) -> str:
        items = ",".join(item.model_dump_json() for item in self.items)
        amount = json.dumps(self.amount) if isinstance(self.amount, str) else self.amount
        return f'{{"items":[{items}],"amount":{amount},"currency":"{self.currency}"}}'


def order_json(row: OrderRow) -> str:
    identity = f'"order_id":"{row.order_id}","account_id":{json.dumps(row.account_id)}'
    return f'{{{identity},{row.content[1:-1]},"status":"created"}}'
