// Asks for the overview while the other modules are still loading.
import { watch } from "./core/watch.js";

watch.start();
