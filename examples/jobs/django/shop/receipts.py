def email_receipt(order_id: int) -> None:
    """Stands in for the job's work. It can run more than once for an order.

    Give each network call a timeout, because a job that hangs occupies its worker.
    """
    print(f"sent the receipt of order {order_id}", flush=True)
