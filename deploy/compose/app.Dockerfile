FROM python:3.12-slim
WORKDIR /app
# The requirements would build oncekey from source. Install the wheel from `cargo xtask dist` instead.
COPY requirements.txt .
COPY --from=packages oncekey-*.whl .
RUN sed -i '\|^\.\./|d' requirements.txt && pip install --no-cache-dir --requirement requirements.txt oncekey-*.whl
COPY *.py ./
USER 65534:65534
