import { Effect, Layer } from "effect"
import { readEntries } from "../../definitions/audit/entries.ts"
import { makeRecorder } from "../../definitions/audit/recorder.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { AuditLog, type AuditLogOperations } from "../audit-log.ts"

export const layerAuditLog: Layer.Layer<never, never, Engine | Storage | Plugins> = Layer.effect(
  AuditLog,
  Effect.gen(function* () {
    const storage = yield* Storage
    const plugins = yield* Plugins
    const recorder = yield* makeRecorder((yield* Engine).scope)
    return {
      ...recorder,
      entries: (request = {}) => readEntries(storage, plugins, request),
    } satisfies AuditLogOperations
  }),
)
