/*
 * MiniJinja prints nothing for a field that does not exist, so `{{ event.args.valeu }}` would send an empty amount, and count
 * as delivered. Its strict mode would also refuse the fields that an event may rightly lack. So a field is checked where it is
 * printed, filtered or joined, and may be absent only if it is optional.
 *
 * The variable `__optional` lists the optional fields of the monitor's events. Without it, nothing is checked.
 */
import type { Expression } from "./expression.ts"

export const OPTIONAL_VARIABLE = "__optional"

/** The variables that depend on the type of a delivery, and the optional keys of a match, an alert, a message and a loop. */
const OPTIONAL_KEYS = new Set([
  ..."id monitor network event match_id matches after reopens message".split(" "),
  ..."payment_id alert sum count incident reminder update severity escalation reason amount token".split(" "),
  ..."previtem nextitem".split(" "),
])

const LITERALS = /^(?:true|false|none)$/i

/** A variable with attributes, which may be written as subscripts. */
const PATH = /^[a-z_]\w*(?:\.\w+|\[ (?:"\w+"|'\w+'|\d+) \])*$/i

type Locals = ReadonlyMap<string, Pick<Expression, "path">>

/**
 * The field that some code reads, if that is all it does. After `set a = event.args`, the code `a.to` reads
 * `event.args.to`. Another variable of the template's own is no field, and may be undefined on purpose.
 */
export const pathOf = (code: string, locals: Locals): string | undefined => {
  if (!PATH.test(code) || LITERALS.test(code)) return undefined
  const [root] = /^\w+/.exec(code)!
  const alias = locals.get(root)?.path
  if (alias !== undefined) return alias + code.slice(root.length)
  return locals.has(code) && code === root ? undefined : code
}

/** Gives an expression that reads a field the form in which it is printed. */
export const withCheck = (value: Expression, locals: Locals): Expression => {
  const path = pathOf(value.code, locals)
  if (path === undefined) return value
  const names = path.match(/\w+/g)!
  const name = names.at(-1)!
  // A list may be empty.
  if (/^\d/.test(name)) return value
  const isOfEvent = names.slice(0, -1).some((one) => one === "event" || one === "args")
  if (!isOfEvent && (OPTIONAL_KEYS.has(name) || names.includes("labels"))) return value
  const exists = path === value.code ? `${path} is defined` : `${value.code} is defined or ${path} is defined`
  const mayPrint = `${exists} or ${OPTIONAL_VARIABLE} is undefined or "${name}" in ${OPTIONAL_VARIABLE}`
  const check = (form: string) => `(${form} if ${mayPrint} else "${names.join(".")}"|__missing)`
  return { ...value, checked: { ...value, code: check(value.code), json: value.json && check(value.json) } }
}

export const checkedOf = (value: Expression): Expression => value.checked ?? value
