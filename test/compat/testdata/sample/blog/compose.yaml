services:
  blog:
    image: localhost/sample:1
    environment:
      DB_PASSWORD: frozen-blog-password
    volumes:
      - posts:/posts
      - ./conf:/etc/blog:ro
volumes:
  posts:
