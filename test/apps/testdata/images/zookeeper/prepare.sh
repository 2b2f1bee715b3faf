javac --release 17 -d "$ROOT/classes" "$RECIPE"/*.java
