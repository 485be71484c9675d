"""The orders API on FastAPI."""

from fastapi import FastAPI, Request
from fastapi.concurrency import run_in_threadpool
from fastapi.middleware.cors import CORSMiddleware
from fastapi.responses import JSONResponse, RedirectResponse

import orders

app = FastAPI()
app.add_middleware(CORSMiddleware, allow_origin_regex=".*", allow_methods=["*"], allow_headers=["*"])


@app.get("/health")
async def health():
    return {}


async def create_order(request: Request):
    await request.body()
    status, body = await run_in_threadpool(orders.create, request.url.path, request.headers)
    return RedirectResponse(f"{request.url.path}/") if status == 307 else JSONResponse(body, status)


for path in orders.PATHS:
    app.post(path)(create_order)
    app.post(f"{path}/")(create_order)
