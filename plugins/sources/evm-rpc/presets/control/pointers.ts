import { hash } from "node:crypto"
import type { Inspected } from "../../inspection/inspect.ts"
import { isSetterOf } from "../../inspection/settings/rule.ts"
import { declaredEvents, formOf } from "../events.ts"
import { labelOf, preset } from "../preset.ts"
import { getter, slotOf, watch } from "./watch.ts"

/** Where an address begins in the hex text of a slot whose first variable it is. */
const UNPACKED = 26

const generate = (subject: Inspected) =>
  subject.facts.pointers.flatMap(({ contract, slot, start, getter: name }) => {
    const { address, facts } = subject
    if (contract !== address.toLowerCase()) return []
    const forms = declaredEvents(facts).flatMap(({ item }) => (name && isSetterOf(name, item) ? formOf(item) : []))
    const read = name === null ? slotOf(address, slot) : getter(address, name, "address")
    const packed = { read: { ...read, type: "bytes32" }, parts: [`.substring(${start}, ${start + 40})`] }
    const values = { controller: name === null && start !== UNPACKED ? packed : { read, forms } }
    const place = hash("sha256", name ?? slot).slice(0, 6)
    return watch(subject, { title: `Access controller of ${labelOf(subject)} replaced`, values }).map((draft) => ({
      ...draft,
      variant: [place, draft.variant].filter(Boolean).join("-"),
    }))
  })

/** The part of `control-changed` that watches where a contract stores the address of an access controller. */
export const controllerReplaced = preset({
  name: "control-changed",
  description: "An access controller is replaced.",
  reveals: "control",
  misfit: () => null,
  generate,
})
