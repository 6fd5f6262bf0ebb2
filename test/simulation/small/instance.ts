import { Cause, Clock, Exit, Layer, ManagedRuntime } from "effect"
import type { RuntimeServices } from "../../../core/services/blockwatcher.ts"
import { SimulatedProcess } from "../world/processes.ts"
import type { Command, Scene } from "./scene.ts"

/** One process of the program, with its runtime. Several run at once during a rolling deploy. */
export class Instance {
  readonly process = new SimulatedProcess()
  readonly runtime: ManagedRuntime.ManagedRuntime<RuntimeServices, unknown>
  readonly #log: Scene["log"]

  constructor({ log }: Pick<Scene, "log">, layerOf: (pid: number) => Layer.Layer<RuntimeServices, unknown>) {
    this.#log = log
    // Runtimes with one clock share their time slices, and a process that is killed would never end its slice.
    const ownClock = Layer.succeed(Clock.Clock, Object.create(Clock.Clock.defaultValue()))
    this.runtime = ManagedRuntime.make(Layer.provideMerge(layerOf(this.process.pid), ownClock))
  }

  /** Ends the process as SIGTERM does. */
  async stop(): Promise<void> {
    await this.process.run(() => this.runtime.dispose())
    this.process.kill()
  }

  /** Runs a command. The result is null if it fails, or if the process dies. */
  async ask<A>(command: Command<A>): Promise<A | null> {
    const exit = await this.process.run(() => this.runtime.runPromiseExit(command))
    if (exit === null) return null
    if (Exit.isSuccess(exit)) return exit.value
    this.#log(`a command fails: ${String(Cause.squash(exit.cause))}`)
    return null
  }
}
