/*
 * Names the variable that stands for a secret in a config, such as NETWORK_MAINNET__URL for the key `url` of the network
 * `mainnet`. An export writes these names in place of literal secrets, and a program stores them in place of its
 * `Config` and `Redacted` values.
 */
import { revisionOf } from "../../model/canonical.ts"

const upperSnake = (text: string): string => text.replaceAll(/[^A-Za-z0-9]+/g, "_").toUpperCase()

/**
 * The start of the names of a resource's variables. Unusual ids get a hash, because `a-b`, `a_b` and `A.b` must not
 * share a variable, or one receiver would get another's secret.
 */
const prefixOf = (kind: "network" | "sink", id: string): string =>
  upperSnake(/^[a-z0-9]+(-[a-z0-9]+)*$/.test(id) ? `${kind}_${id}` : `${kind}_${id}_${revisionOf(id).slice(0, 8)}`)

/** Makes a function that names the secrets of one resource by their paths. It never gives the same name twice. */
export const makeVariableNamer = (kind: "network" | "sink", id: string): ((path: ReadonlyArray<string>) => string) => {
  const taken = new Set<string>()
  return (path) => {
    const stem = `${prefixOf(kind, id)}__${upperSnake(path.join("_"))}`
    let name = stem
    for (let n = 2; taken.has(name); n++) name = `${stem}_${n}`
    taken.add(name)
    return name
  }
}

/** The kind of resource for which this variable was named, or undefined if a user has chosen the name. */
export const kindOfVariable = (name: string): "network" | "sink" | undefined => {
  if (/^NETWORK_\w+__/.test(name)) return "network"
  return /^SINK_\w+__/.test(name) ? "sink" : undefined
}
