import { DEFAULT_SENTENCE, is, labelOf, preset, unless } from "../preset.ts"
import { CODE_REPLACED, declaredFor, watch } from "./watch.ts"

export const safeChanged = preset({
  name: "safe-changed",
  description: "The code, owners, threshold, modules, guards or fallback handler of a Safe change.",
  essential: true,
  reveals: "control",
  misfit: (subject) => unless(is(subject, "safe"), subject, "a Safe"),
  generate: (safe) =>
    watch(safe, {
      title: `${labelOf(safe)} changed`,
      ...declaredFor("safe-changed", safe, ["safe"]),
      message: CODE_REPLACED,
      logged: {
        message: `${DEFAULT_SENTENCE}{% if event.name == "EnabledModule" %}. It can move all funds without signatures.{% endif %}`,
        comments: {
          selector:
            "Safe 1.4.1 indexes arguments that 1.3.0 does not. Both forms are listed, because a Safe can migrate.",
        },
      },
    }),
})
