import type { WordedEvent } from "../../../../core/plugin/index.ts"
import { addressValue } from "../../../shared/worded-values.ts"
import { CONTROL_EVENTS, TERMS } from "../standards/index.ts"
import type { Context } from "./context.ts"
import type { Log } from "./event.ts"

/* Completes the sentence of an event that changes who controls a contract, or what code it runs. */

const NAMES = new Set(CONTROL_EVENTS.map(([form]) => form.split("(")[0]))
const PREFIXES = TERMS.flatMap(({ controlPrefixes = [] }) => controlPrefixes)

/** Whether a log is an event of control. The name decides, because contracts differ in the arguments. */
export const isControl = ({ name, reads }: Log): boolean =>
  // The presets about control add this read, also to an event that only one protocol has.
  "code_before" in (reads ?? {}) || NAMES.has(name) || PREFIXES.some((prefix) => name.startsWith(prefix))

/**
 * Whether a name is that of the read which gives the implementation before an upgrade. Other events have no use for it.
 */
const isOldImplementation = (name: string, { selected }: Context): boolean =>
  name === "before" &&
  selected.reads.get(name)?.isOptional === true &&
  selected.items.some((one) => one.name === "Upgraded")

/** Whether a name is that of a read which presets add to events of control, and which a message does not list. */
export const isAuxiliary = (name: string, context: Context): boolean =>
  isOldImplementation(name, context) ||
  (name === "code_before" && context.selected.reads.get(name)?.isOptional === true)

/** Adds the old implementation and the sender, as far as the event has them. */
export const withControl = ({ text, fields = [] }: WordedEvent, log: Log, context: Context): WordedEvent => {
  const before = log.name === "Upgraded" && isOldImplementation("before", context) ? log.reads?.["before"] : null
  const old = typeof before === "string" ? addressValue("Before this block", before, context) : undefined
  const from = log.transaction?.from
  const parts = [
    text,
    old && (Object.values(log.args).includes(before!) ? "as before this block" : `was ${old.short}`),
    from && `in a transaction by ${addressValue("", from, context).short}`,
  ]
  return { text: parts.filter(Boolean).join(", "), fields: old ? [...fields, old] : fields }
}
