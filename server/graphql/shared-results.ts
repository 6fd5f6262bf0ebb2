import { hash } from "node:crypto"
import { type ExecutionArgs, print, TypeInfo, visit, visitWithTypeInfo } from "graphql"
import type { CheckpointView } from "../../core/definitions/for-server.ts"
import type { FeedItem } from "../../core/history/feed/for-server.ts"
import { projectionOf } from "./projection.ts"

export type SharedEvent = FeedItem | CheckpointView

/**
 * All results are dropped once they take about this many bytes. V8's young collections keep a WeakMap's values, so with
 * more, a long read would move all its results to the old generation and cause a full collection every few seconds.
 */
const SIZE_LIMIT = 512 * 1024
const ENTRY_SIZE = 400

/**
 * A key that is equal for operations that give the same result for the same event. The subscription's own arguments,
 * such as `after`, only choose the events, so they and their variables are left out.
 */
const fingerprintOf = ({ schema, document, operationName, variableValues }: ExecutionArgs): string => {
  const types = new TypeInfo(schema)
  const variables: Record<string, unknown> = Object.create(null)
  const selection = visit(
    document,
    visitWithTypeInfo(types, {
      Field: (field) =>
        types.getParentType() === schema.getSubscriptionType() ? { ...field, arguments: [] } : undefined,
      Variable: ({ name }, key) => {
        const isDeclaration = key === "variable"
        if (!isDeclaration) variables[name.value] = variableValues?.[name.value]
      },
    }),
  )
  return hash("sha256", JSON.stringify([print(selection), operationName, variables]), "base64")
}

/** The object that all subscribers' copies of an event have in common. The copies can differ only in `position`. */
const subjectOf = (event: SharedEvent): object => {
  if (!("_tag" in event)) return event
  if (event._tag === "MatchEmitted") return event.match
  return event._tag === "MatchRetracted" ? event.cursor : event.checkpoint
}

/** A server's recent subscription results as JSON, so that equal operations are executed and serialised once. */
export class SharedResults {
  /** The results as JSON, by subject, position and fingerprint. */
  #results = new WeakMap<object, Map<string, Map<string, string>>>()
  #size = 0

  /** Returns a function that gives an event's result as JSON, or null if the executor must report an error in it. */
  serialiserOf(args: ExecutionArgs): (event: SharedEvent) => string | null {
    const fingerprint = fingerprintOf(args)
    let project: ((event: SharedEvent) => string) | undefined
    return (event) => {
      const subject = subjectOf(event)
      const position = "position" in event ? event.position : ""
      const known = this.#results.get(subject)?.get(position)?.get(fingerprint)
      if (known !== undefined) return known
      try {
        project ??= projectionOf(args)
        return this.#keep(subject, position, fingerprint, project(event))
      } catch {
        return null
      }
    }
  }

  #keep(subject: object, position: string, fingerprint: string, json: string): string {
    if (this.#size > SIZE_LIMIT) {
      this.#results = new WeakMap()
      this.#size = 0
    }
    this.#size += ENTRY_SIZE + position.length + json.length
    const byPosition = this.#results.getOrInsertComputed(subject, () => new Map())
    byPosition.getOrInsertComputed(position, () => new Map()).set(fingerprint, json)
    return json
  }
}
