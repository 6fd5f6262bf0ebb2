/*
 * Follows secrets through a transformation of a list or an object, which may rename keys, swap them or move them to
 * another depth. Its function cannot be looked into, so it is run on a copy of the written value. The secrets of the
 * result are then looked for among the written parts:
 *
 *   a written part that                               is
 *   equals a secret of the result                     secret
 *   contains a computed secret, or is a piece of one  secret. A computed secret is one that equals no written part
 *   arrives unchanged elsewhere                       plain
 *   was changed or dropped                            secret if any secret was computed. Otherwise its name decides
 *
 * If the function fails, all is secret.
 */
import { isDeepStrictEqual } from "node:util"
import { Predicate, Record, Redacted, Result } from "effect"
import { isPlainObject } from "../../model/input.ts"

export type Path = ReadonlyArray<string>

/** What is shown in place of a secret. */
export const MASK = "***"

export const hasParts = (value: unknown): value is object => Array.isArray(value) || isPlainObject(value)

/** Maps the elements of a list or the keys of a plain object. Any other value has no parts, and is returned as it is. */
export const mapParts = (value: unknown, map: (part: unknown, key: string | number) => unknown): unknown => {
  if (Array.isArray(value)) return value.map(map)
  return isPlainObject(value) ? Record.map(value, map) : value
}

const copyOf = (value: unknown): unknown => mapParts(value, copyOf)

/** What a value is recognised by: an object by its identity, and anything else by its text, so that "1" equals 1. */
const contentOf = (value: unknown): unknown => (Predicate.isObjectKeyword(value) ? value : String(value))

/** A value and its parts at every depth. */
const contentsOf = (value: unknown, path: Path = []): ReadonlyArray<{ path: Path; content: unknown }> => {
  if (value === null || value === undefined) return []
  const parts = hasParts(value) ? Object.entries(value).flatMap(([key, part]) => contentsOf(part, [...path, key])) : []
  return [{ path, content: contentOf(value) }, ...parts]
}

interface Transformation {
  readonly run: (written: unknown) => unknown
  /** The paths of the secrets in a result of `run`. */
  readonly secretsOfResult: (result: unknown) => ReadonlyArray<Path>
  /** The paths that are secret in the written value if nothing is moved. */
  readonly secretsByName: () => ReadonlyArray<Path>
}

/** The paths of the parts of `written` that a transformation makes secret. */
export const movedSecrets = (
  written: object,
  { run, secretsOfResult, secretsByName }: Transformation,
): ReadonlyArray<Path> => {
  const copy = copyOf(written)
  const parts = contentsOf(copy).slice(1)
  const leaves = parts.filter(({ content }) => !hasParts(content))
  const outcome = Result.try(() => run(copy))
  if (Result.isFailure(outcome)) return leaves.map(({ path }) => path)
  const result = outcome.success
  if (isDeepStrictEqual(result, written)) return secretsOfResult(written)

  const known = new Set(parts.map(({ content }) => content))
  // A mask may stand for a value that was secret only beside its former neighbours.
  const secrets = new Set<unknown>([MASK])
  const computed: Array<unknown> = []
  const note = (secret: unknown): void => {
    if (secret === null || secret === undefined || secret === "") return
    const content = contentOf(secret)
    if (known.has(content)) secrets.add(content)
    else if (Redacted.isRedacted(secret)) note(Redacted.value(secret))
    else if (hasParts(secret)) Object.values(secret).forEach(note)
    else computed.push(content)
  }
  for (const path of secretsOfResult(result)) note(path.reduce((at, key) => Reflect.get(at as object, key), result))

  const arrived = new Set(contentsOf(result).map(({ content }) => content))
  const isLost = (content: unknown) => !hasParts(content) && !arrived.has(content)
  const named = leaves.some(({ content }) => isLost(content)) ? secretsByName() : []
  const isSecret = ({ path, content }: (typeof parts)[number]): boolean => {
    if (secrets.has(content) || computed.some((secret) => overlaps(secret, content))) return true
    return isLost(content) && (computed.length > 0 || named.some((start) => start.every((key, i) => key === path[i])))
  }
  return parts.filter(isSecret).map(({ path }) => path)
}

const overlaps = (one: unknown, other: unknown): boolean =>
  typeof one === "string" && typeof other === "string" && other !== "" && (one.includes(other) || other.includes(one))
