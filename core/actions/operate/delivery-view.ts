/* Adds to stored deliveries what an operator needs to judge them. */
import { Effect, Schema } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import type { Json } from "../../model/fields.ts"
import { jsonSchemaOf } from "../../plugin/config/json-schema.ts"
import { mapRedacted } from "../../plugin/secrets/redacted.ts"
import { jsonOf } from "../define/payload.ts"
import { deliveryKey } from "../model/keys.ts"
import { shownId } from "../runner/job.ts"
import { readCalls, type RecordedCall } from "../store/calls.ts"
import type { StoreFailed } from "../store/error.ts"
import { RUNTIME } from "../store/name.ts"
import type { Store } from "../store/store.ts"
import { type DeliveryRow, readPayloads } from "../store/views.ts"
import type { Registry } from "../subscribers/registry.ts"
import { isCancellable, isResolvable, isRetryable } from "./allowed-commands.ts"
import type { DeliveryView } from "./views.ts"

/** Wraps a schema in a tuple, because `mapRedacted` never replaces the root. */
const wrapped = oncePerObject((schema: Schema.Top) => Schema.Tuple([schema]))

const payloadOf = (registry: Registry, { action, type, kind }: DeliveryRow, text: string | null): Json => {
  const json = jsonOf(text, kind === null ? "event" : "match") ?? null
  const schema = registry.subscribed(action, type)?.subscription.schema
  return schema === undefined ? json : (mapRedacted(wrapped(schema), [json], () => "***") as [Json])[0]
}

const resultSchemaOf = ({ actions }: Registry, { action }: DeliveryRow, calls: ReadonlyArray<RecordedCall> = []) => {
  const open = calls.find(({ state }) => state === "intent")
  const operation = Object.values(actions.get(action)?.calls ?? {}).find(({ name }) => name === open?.operation)
  return operation === undefined ? null : jsonSchemaOf(Schema.toCodecJson(operation.output))
}

/** The part of a view that its row gives, without a further read. */
export const viewOfRow = (
  store: Store,
  { pk, ...row }: DeliveryRow,
): Omit<DeliveryView, "payload" | "resultSchema"> => ({
  id: shownId(store.name, pk),
  store: store.name,
  ...row,
  retryable: isRetryable(row),
  resolvable: isResolvable(row),
  cancellable: isCancellable(row),
})

/** Makes the views of deliveries in one store, with at most two statements. */
export type ViewsOf = (
  store: Store,
  rows: ReadonlyArray<DeliveryRow>,
) => Effect.Effect<ReadonlyArray<DeliveryView>, StoreFailed>

export const makeViewsOf = (written: Store, registry: Registry): ViewsOf =>
  Effect.fnUntraced(function* (store, rows) {
    if (rows.length === 0) return []
    const pks = rows.map(({ pk }) => pk)
    const payloads = yield* store.read("read payloads", (session) => readPayloads(session, pks, store.name === RUNTIME))
    const keys = rows.filter(isResolvable).map((row) => deliveryKey(store.name, row))
    const calls = keys.length === 0 ? null : yield* written.read("read calls", (session) => readCalls(session, keys))
    return rows.map((row) => ({
      ...viewOfRow(store, row),
      payload: payloadOf(registry, row, payloads.get(row.pk) ?? null),
      resultSchema: resultSchemaOf(registry, row, calls?.get(deliveryKey(store.name, row))),
    }))
  })
