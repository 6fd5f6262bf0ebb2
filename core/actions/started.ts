import type { MikroORM } from "@mikro-orm/core"
import { Context, type Layer, ManagedRuntime } from "effect"
import { Actions } from "./actions.ts"
import type { EmitOptions } from "./emit.ts"
import { EventStore } from "./event-store.ts"
import type { EventType } from "./event-type.ts"

/** A running runtime, for programs without Effect. */
export interface Started {
  /** The database that actions write to. */
  readonly orm: MikroORM
  /** Stores an event and returns its id. */
  readonly emit: <Name extends string, A>(
    type: EventType<Name, A>,
    payload: A,
    options?: EmitOptions,
  ) => Promise<string>
  /** Drains the networks and actions, and closes the databases. */
  readonly stop: () => Promise<void>
}

export const startLayer = async (layer: Layer.Layer<Actions | EventStore, unknown>): Promise<Started> => {
  const runtime = ManagedRuntime.make(layer)
  const stop = () => runtime.dispose()
  const services = await runtime.context().catch(async (error: unknown) => {
    await stop()
    throw error
  })
  const { emit } = Context.get(services, Actions)
  return {
    orm: Context.get(services, EventStore).orm,
    emit: (type, payload, options) => runtime.runPromise(emit(type, payload, options)),
    stop,
  }
}
