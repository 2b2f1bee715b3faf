FROM scratch
COPY shop.py release.json /app/
