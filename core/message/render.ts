import { harmless, oneLine } from "../base/harmless.ts"
import type { Message } from "../model/message.ts"
import { type MonitorDefinition, type NetworkDefinition, severityOf } from "../model/resource.ts"
import type { Match } from "../model/sink-event.ts"
import type { SourcePlugin } from "../plugin/source.ts"

/** What is known about the origin of a match. Pass the same objects again: what is derived from them is cached. */
export interface Origin {
  readonly monitor?: MonitorDefinition | undefined
  readonly network?: NetworkDefinition | undefined
  readonly source?: SourcePlugin | undefined
}

export interface RenderOptions {
  readonly retracted?: boolean | undefined
  readonly test?: boolean | undefined
  /**
   * Replaces the default sentence, unless it is blank. Its links and mentions stay, so apply `harmless` to the event's
   * texts before they go into it.
   */
  readonly sentence?: string | undefined
}

/** Renders one match, or the members of a gate's digest (at least one). It is pure and never throws. */
export const renderMessage = (matches: ReadonlyArray<Match>, origin: Origin, options: RenderOptions = {}): Message => {
  const match = matches.at(-1)!
  const { retracted = false, test = false } = options
  const marks = [
    test && "Test: ",
    retracted && "Removed by a reorganisation: ",
    match.alert?.status === "resolved" && "Resolved: ",
  ]
  return {
    title: `${test ? "Test: " : ""}${oneLine(origin.monitor?.title ?? "", 200) || match.monitor}`,
    severity: severityOf(origin.monitor),
    text: marks.filter(Boolean).join("") + (oneLine(options.sentence ?? "", 1_000) || `A match on ${match.network}`),
    fields: Object.entries(match.event)
      .slice(0, 20)
      .map(([name, value]) => ({
        name: harmless(name, 60),
        value: harmless(typeof value === "string" ? value : JSON.stringify(value), 300),
        url: null,
      })),
    links: [],
    time: null,
    status: match.alert?.status ?? "match",
    retracted,
    test,
    monitor: match.monitor,
    network: match.network,
    labels: origin.monitor?.labels ?? {},
  }
}
