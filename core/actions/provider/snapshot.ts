/* Copies an error that has no schema to JSON and back. Errors of HTTP clients hold credentials, sockets and cycles. */
import { EventEmitter } from "node:events"
import { Cause, Data, Redacted } from "effect"
import { NothingDone, ProviderFailed } from "./error.ts"

type Fields = { readonly [name: string]: Snapshot }

export type Snapshot =
  | null
  | boolean
  | string
  | number
  | readonly ["undefined" | "redacted"]
  | readonly ["bigint" | "number" | "date" | "bytes", string]
  | readonly ["array" | "set" | "map", ReadonlyArray<Snapshot>]
  | readonly ["object" | "error", Fields, className: string]

const MAX_DEPTH = 8

/** The most objects that are copied for each field of the error. */
const MAX_OBJECTS = 1_000

const MASK = "***"

/**
 * The names of fields whose values are masked. A plain `token` is not among them, because here it is usually an asset.
 */
const SECRET_NAME =
  /(auth|authorization|cookie|password|secret|(api|private|secret).?key|(access|auth|api|refresh).?token)$/i

const SECRET_TEXT = /(?<=:\/\/)[^\s/@]+(?=@)|(?<=[?&][\w-]{0,20}(?:key|token|secret)=)[^\s&"')]+|(?<=Bearer )\S{8,}/gi

/** The classes that this process has copied, so that `instanceof` and methods work in its reruns. */
export type Classes = Map<string, object>

export const knownClasses = (): Classes =>
  new Map(
    [NothingDone, ProviderFailed, Cause.UnknownError, Cause.TimeoutError].map(({ name, prototype }) => [
      name,
      prototype,
    ]),
  )

/** The fields that are copied by name, because they are often inherited or not enumerable. */
const HIDDEN_FIELDS = ["_tag", "name", "message", "code", "cause", "errors"]

export const takeSnapshot = (error: unknown, classes: Classes): Snapshot => {
  let objects = 0
  const copy = (value: unknown, parents: ReadonlyArray<object>): Snapshot => {
    if (value === null || typeof value === "boolean") return value
    if (typeof value === "string") return value.replaceAll(SECRET_TEXT, MASK)
    if (typeof value === "number") return Number.isFinite(value) ? value : ["number", `${value}`]
    if (typeof value === "bigint") return ["bigint", `${value}`]
    if (typeof value !== "object" || value instanceof EventEmitter || parents.includes(value)) return ["undefined"]
    if (parents.length === 1) objects = 0
    if (parents.length > MAX_DEPTH || ++objects > MAX_OBJECTS) return ["undefined"]
    if (Redacted.isRedacted(value)) return ["redacted"]
    if (value instanceof Date) return ["date", `${value.getTime()}`]
    if (value instanceof Uint8Array) return ["bytes", Buffer.from(value).toString("base64")]
    const inner = (child: unknown) => copy(child, [...parents, value])
    const field = (name: unknown, child: unknown) =>
      typeof name === "string" && SECRET_NAME.test(name) ? MASK : inner(child)
    if (Array.isArray(value)) return ["array", value.map(inner)]
    if (value instanceof Set) return ["set", [...value].map(inner)]
    if (value instanceof Map)
      return ["map", [...value].map(([name, child]) => ["array", [inner(name), field(name, child)]])]
    const names = new Set([...Object.keys(value), ...HIDDEN_FIELDS.filter((name) => name in value)])
    const fields = Object.fromEntries([...names].map((name) => [name, field(name, Reflect.get(value, name))]))
    const className = value.constructor?.name ?? "Object"
    if (className !== "Object" && names.size > 0) classes.set(className, Object.getPrototypeOf(value))
    return [value instanceof Error ? "error" : "object", fields, className]
  }
  return copy(error, [])
}

export const fromSnapshot = (snapshot: Snapshot, classes: Classes): unknown => {
  if (snapshot === null || typeof snapshot !== "object") return snapshot
  const inner = (child: Snapshot) => fromSnapshot(child, classes)
  switch (snapshot[0]) {
    case "undefined":
      return undefined
    case "redacted":
      return Redacted.make(MASK)
    case "bigint":
      return BigInt(snapshot[1])
    case "number":
      return Number(snapshot[1])
    case "date":
      return new Date(Number(snapshot[1]))
    case "bytes":
      return Buffer.from(snapshot[1], "base64")
    case "array":
      return snapshot[1].map(inner)
    case "set":
      return new Set(snapshot[1].map(inner))
    case "map":
      return new Map(snapshot[1].map(inner) as Array<[unknown, unknown]>)
    case "object":
    case "error": {
      const [kind, fields, className] = snapshot
      // An action can `yield*` a `Data.Error`.
      const object = Object.create(classes.get(className) ?? (kind === "error" ? Data.Error : Object).prototype)
      for (const [name, child] of Object.entries(fields)) {
        Object.defineProperty(object, name, {
          value: inner(child),
          enumerable: true,
          writable: true,
          configurable: true,
        })
      }
      return object
    }
  }
}
