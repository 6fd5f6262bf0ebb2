import { defineConfig } from "oxlint"
import { layerOverrides } from "./tools/layers.ts"

export default defineConfig({
  plugins: ["typescript", "import", "unicorn", "node", "promise"],
  categories: {
    correctness: "error",
    suspicious: "error",
    perf: "error",
  },
  ignorePatterns: ["dist", "node_modules", "test/released/recorded/*/manual"],
  rules: {
    "no-await-in-loop": "off",
    "no-shadow": "off",
    "typescript/no-explicit-any": "off",
    "import/no-cycle": ["error", { ignoreTypes: false }],
    "import/no-unassigned-import": "off",
    "no-underscore-dangle": [
      "error",
      {
        allow: ["_tag"],
      },
    ],
  },
  overrides: [
    ...layerOverrides(),
    {
      files: ["test/**"],
      rules: {
        "unicorn/consistent-function-scoping": "off",
        "import/no-cycle": ["error", { ignoreTypes: true }],
      },
    },
    {
      files: ["server/console/app/**"],
      plugins: ["react", "jsx-a11y"],
      rules: {
        "react/rules-of-hooks": "error",
        "react/exhaustive-deps": "error",
        "react/react-in-jsx-scope": "off",
        "react/no-unstable-nested-components": [
          "error",
          {
            allowAsProps: true,
          },
        ],
        "react/no-array-index-key": "off",
        "react/no-object-type-as-default-prop": "off",
        "jsx-a11y/no-autofocus": "off",
        "jsx-a11y/prefer-tag-over-role": "off",
        "react/exhaustive-effect-dependencies": "off",
      },
    },
  ],
})
