import htm from "htm";
import { h } from "preact";

/** Builds elements from a template. Values become text or properties, never markup. */
export const html = htm.bind(h);
