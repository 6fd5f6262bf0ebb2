import { Predicate, Record } from "effect"
import type { Problem } from "../../model/problem.ts"
import { NetworkDefinition } from "../../model/resource.ts"

type Names = { readonly [snake: string]: string | { readonly to: string; readonly below: Names } }

/** The keys that seed files write in snake_case; plugins' own JSON (`config`, `selector`) is left as it is. */
const NAMES: Names = {
  journal_depth: "journalDepth",
  fault_severity: "faultSeverity",
  retry: {
    to: "retry",
    below: { max_attempts: "maxAttempts", initial_backoff_ms: "initialBackoffMs", max_backoff_ms: "maxBackoffMs" },
  },
  throttle: { to: "throttle", below: { max_deliveries: "maxDeliveries", window_ms: "windowMs" } },
  aggregate: { to: "aggregate", below: { window_ms: "windowMs", max_batch: "maxBatch" } },
  gate: { to: "gate", below: { window_ms: "windowMs", repeat_when: "repeatWhen", critical_when: "criticalWhen" } },
}

const rename = (
  value: Readonly<Record<string, unknown>>,
  names: Names,
  path: string,
  problems: Array<Problem>,
): Record<string, unknown> => {
  const renamed: Record<string, unknown> = {}
  for (const [key, inner] of Object.entries(value)) {
    const name = Object.hasOwn(names, key) ? names[key] : undefined
    const written = Object.entries(names).find(([, to]) => to === key)?.[0]
    if (name === undefined) {
      if (written !== undefined) {
        problems.push({ path: `${path}${key}`, message: `unknown key; seed files write it as ${written}` })
      }
      renamed[key] = inner
    } else if (typeof name === "string") renamed[name] = inner
    else renamed[name.to] = Predicate.isObject(inner) ? rename(inner, name.below, `${path}${key}.`, problems) : inner
  }
  return renamed
}

/** Converts a seed to a definition. `problems` are keys in the wrong case; the rest can still be validated. */
export const toDefinition = (seed: Readonly<Record<string, unknown>>) => {
  const problems: Array<Problem> = []
  return { input: normaliseCase(rename(seed, NAMES, "", problems)), problems }
}

const inSnakeCase = (value: object, names: Names): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(value).map(([key, inner]) => {
      const [snake = key, name] =
        Object.entries(names).find(([, one]) => (typeof one === "string" ? one : one.to) === key) ?? []
      return [snake, typeof name === "object" && Predicate.isObject(inner) ? inSnakeCase(inner, name.below) : inner]
    }),
  )

/** Converts a definition to a seed. */
export const toSeed = (definition: object): Record<string, unknown> => inSnakeCase(definition, NAMES)

const inLowerCase = (value: unknown): unknown => (typeof value === "string" ? value.toLowerCase() : value)

/** Seed files may write the buffer, the gate type and a sink's confirmations in upper or lower case. */
const normaliseCase = (input: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> => {
  const { buffer, gate, confirmations } = input
  return {
    ...input,
    ...(typeof buffer === "string" ? { buffer: buffer.toUpperCase() } : {}),
    ...(confirmations !== undefined && {
      confirmations: Predicate.isObject(confirmations)
        ? Record.map(confirmations, inLowerCase)
        : inLowerCase(confirmations),
    }),
    ...(Predicate.isObject(gate) && typeof gate["type"] === "string"
      ? { gate: { ...gate, type: gate["type"].toLowerCase() } }
      : {}),
  }
}

const WORDS = new Map(
  Object.entries(NAMES).flatMap(([snake, name]) =>
    typeof name === "string"
      ? [[name, snake] as const]
      : Object.entries(name.below).map(([snake, camel]) => [String(camel), snake] as const),
  ),
)

/** How seed files write a key of a definition. */
export const seedKey = (key: string): string => WORDS.get(key) ?? key

const seedWords = (message: string): string => message.replaceAll(/\w+/g, seedKey)

/** Rewrites a problem to use the snake_case keys of seed files. */
export const seedProblem = (kind: string, { path, message, ...rest }: Problem): Problem => {
  const [field = ""] = path.split(".", 1)
  // In other fields and in expressions, such words are the user's and must not be rewritten.
  const isOurs = Object.hasOwn(NAMES, field)
    ? !/^gate\.(by|distinct|of|above|opens|resolves|repeatWhen|criticalWhen)$/.test(path)
    : // An unknown key is answered with the known ones, and only a network has one that seeds write differently.
      kind === "network" && !Object.hasOwn(NetworkDefinition.fields, field)
  return { ...rest, path: seedPath(path), message: isOurs ? seedWords(message) : message }
}

const seedPath = (path: string): string => {
  let names: Names = NAMES
  return path
    .split(".")
    .map((segment) => {
      const found = Object.entries(names).find(([, name]) => (typeof name === "string" ? name : name.to) === segment)
      if (found === undefined) {
        names = {}
        return segment
      }
      names = typeof found[1] === "string" ? {} : found[1].below
      return found[0]
    })
    .join(".")
}
