import { NETWORK } from "../setup.ts"
import { DESTINATIONS } from "./setup.ts"

/* What the operator has asked for over time, and what that means for a sink. It shares no code with the runtime. */

export interface Selection {
  readonly severity?: ReadonlyArray<string>
  readonly labels?: Readonly<Record<string, string>>
  readonly networks?: ReadonlyArray<string>
  readonly monitors?: ReadonlyArray<string>
}

export interface Traits {
  readonly severity?: string
  readonly labels: Readonly<Record<string, string>>
  readonly sinks: ReadonlyArray<string>
  readonly enabled: boolean
}

/** Resources by id. A deleted one is undefined. */
export interface Config {
  readonly monitors: Readonly<Record<string, Traits | undefined>>
  readonly routes: Readonly<Record<string, { readonly match: Selection; readonly sinks: Array<string> } | undefined>>
  readonly silences: Readonly<
    Record<string, { readonly match: Selection; readonly until: string; readonly sinks?: Array<string> } | undefined>
  >
}

/** In ms, inclusive. */
export interface Period {
  readonly from: number
  readonly to: number
}

export interface Moment {
  readonly config: Config
  readonly time: number
}

const selects = ({ severity, labels = {}, networks, monitors }: Selection, id: string, traits?: Traits): boolean =>
  traits !== undefined &&
  (severity?.includes(traits.severity ?? "warning") ?? true) &&
  Object.entries(labels).every(([name, value]) => traits.labels[name] === value) &&
  (networks?.includes(NETWORK) ?? true) &&
  (monitors?.includes(id) ?? true)

export const isListed = ({ config }: Moment, monitor: string, sink: string): boolean =>
  config.monitors[monitor]?.sinks.includes(sink) === true

export const isRouted = (moment: Moment, monitor: string, sink: string): boolean =>
  isListed(moment, monitor, sink) ||
  Object.values(moment.config.routes).some(
    (route) => route?.sinks.includes(sink) && selects(route.match, monitor, moment.config.monitors[monitor]),
  )

export const isSilenced = ({ config, time }: Moment, monitor: string, sink: string): boolean =>
  Object.values(config.silences).some(
    (silence) =>
      silence !== undefined &&
      time < Date.parse(silence.until) &&
      (silence.sinks ?? DESTINATIONS).includes(sink) &&
      selects(silence.match, monitor, config.monitors[monitor]),
  )

/** From a request until the runtime confirms one, the old and the new configuration are both possible. */
export class Timeline {
  readonly #spans: Array<{ readonly config: Config; readonly from: number; to: number }>
  /** The last configuration that was confirmed. */
  current: Config

  constructor(initial: Config) {
    this.current = initial
    this.#spans = [{ config: initial, from: -Infinity, to: Infinity }]
  }

  request(config: Config, now: number): void {
    this.#spans.push({ config, from: now, to: Infinity })
  }

  /** The last request has taken effect. */
  confirm(now: number): void {
    for (const span of this.#spans.slice(0, -1)) span.to = Math.min(span.to, now)
    this.current = this.#spans.at(-1)!.config
  }

  /** The first and last moment of each configuration that was possible in a period. In between, silences only expire. */
  during({ from, to }: Period): ReadonlyArray<Moment> {
    return this.#spans
      .filter((span) => span.from <= to && from <= span.to)
      .flatMap(({ config, ...span }) => [
        { config, time: Math.max(from, span.from) },
        { config, time: Math.min(to, span.to) },
      ])
  }
}
