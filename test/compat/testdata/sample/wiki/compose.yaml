services:
  wiki:
    image: localhost/sample:1
    environment:
      TITLE: ${TITLE:-untitled}
      DB_PASSWORD: ${DB_PASSWORD:-insecure}
      DATABASE_URL: postgres://wiki:${DB_PASSWORD:-insecure}@db/wiki
    volumes:
      - pages:/pages
volumes:
  pages:
