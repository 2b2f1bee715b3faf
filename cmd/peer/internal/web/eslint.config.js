import js from "@eslint/js";
import globals from "globals";

const markup = "Names, notes and log lines must stay text.";

export default [
  { ignores: ["assets/third_party"] },
  js.configs.recommended,
  { rules: { eqeqeq: "error", "prefer-const": "error", "max-len": ["error", 140], "max-lines": ["error", 400] } },
  {
    files: ["assets/**"],
    languageOptions: { globals: globals.browser },
    rules: {
      "no-restricted-syntax": [
        "error",
        { selector: "Identifier[name=/^(innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML)$/]", message: markup },
        { selector: "TemplateElement[value.raw=/innerHTML/i]", message: markup },
      ],
    },
  },
  { files: ["browser/**"], languageOptions: { globals: { ...globals.node, ...globals.browser } } }, // tests run code in the page too
];
