/* The processes of the service, behind a load balancer. */
import { setTimeout as sleep } from "node:timers/promises"
import type { Random } from "../../../../server/devnet/simulated/random.ts"
import { STEP_MS } from "../scene.ts"
import type { Answer, Arguments, Name } from "./commands.ts"
import type { Options } from "./program.ts"
import type { Process, Site } from "./site.ts"

export class Service {
  readonly #site: Site
  readonly #random: Random
  readonly #optionsNow: () => Promise<Omit<Options, "settings">>
  readonly #processes: Array<Process> = []
  /** The settings of the next starts. */
  settings: Options["settings"] = {}

  constructor(site: Site, random: Random, optionsNow: () => Promise<Omit<Options, "settings">>) {
    this.#site = site
    this.#random = random
    this.#optionsNow = optionsNow
  }

  async #add(): Promise<void> {
    const process = await this.#site.launch({ ...(await this.#optionsNow()), settings: this.settings })
    this.#processes.push(process)
    if ((await process.ask("checkpoint", [])) === null) throw new Error("a process does not start")
  }

  /** Starts the processes that are missing, all at once. */
  async start(): Promise<void> {
    await Promise.all(Array.from({ length: this.#site.size - this.#processes.length }, () => this.#add()))
  }

  /** Ends the oldest processes, or all. */
  async end(how: "stop" | "kill", count = Infinity): Promise<void> {
    await Promise.all(this.#processes.splice(0, count).map((process) => process[how]()))
  }

  /** Starts a process, and ends the oldest after they have both run for a while. */
  async roll(meanwhile: () => Promise<unknown>): Promise<void> {
    await this.#add()
    await meanwhile()
    await this.end(this.#random.pick(["stop", "kill"] as const), 1)
  }

  /** Runs a command on any process. Returns whether it has succeeded. */
  async attempt<N extends Name>(name: N, ...args: Arguments<N>): Promise<boolean> {
    return (await this.#random.pick(this.#processes).ask(name, args)) !== null
  }

  /** Runs a command on any process. It is repeated if it fails, as while a network has no owner. */
  async ask<N extends Name>(name: N, ...args: Arguments<N>): Promise<Answer<N>> {
    for (let attempts = 0; attempts < 60; attempts++) {
      const answer = await this.#random.pick(this.#processes).ask(name, args)
      if (answer !== null) return answer.value as Answer<N>
      await sleep(STEP_MS)
    }
    throw new Error(`the command ${name} keeps failing`)
  }
}
