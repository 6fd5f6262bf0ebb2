import { hasModules } from "../../inspection/contract.ts"
import type { Inspected } from "../../inspection/inspect.ts"
import { MODULE_CHANGED } from "../../standards/erc7579.ts"
import { DEFAULT_SENTENCE, type Draft, is, labelOf, preset, unless } from "../preset.ts"
import { CODE_REPLACED, declaredFor, watch } from "./watch.ts"

/**
 * Watches the modules of ERC-7579, which a Safe can have only through a module of its own. They get a separate monitor,
 * because the values of a Safe page beside its events until the next inspection if its usual monitor is replaced.
 */
const modulesOfAdapter = (safe: Inspected): ReadonlyArray<Draft> =>
  hasModules(safe)
    ? watch(safe, {
        title: `${labelOf(safe)} changed`,
        values: {},
        logged: { variant: "modules", selector: { event: Object.keys(MODULE_CHANGED).map((form) => `event ${form}`) } },
      })
    : []

export const safeChanged = preset({
  name: "safe-changed",
  description: "The code, owners, threshold, modules, guards or fallback handler of a Safe change.",
  essential: true,
  reveals: "control",
  misfit: (subject) => unless(is(subject, "safe"), subject, "a Safe"),
  generate: (safe) => [
    ...watch(safe, {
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
    ...modulesOfAdapter(safe),
  ],
})
