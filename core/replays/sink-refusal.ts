import type { SinkHandle } from "../delivery/sink-handle.ts"

/** Why an operator cannot send to a sink now, and what to do; null if they can. */
export const sinkRefusal = (sink: string, handle: SinkHandle): string | null => {
  if (handle.isMissing) return `sink "${sink}" does not exist; create it with putSink, then try again`
  if (handle.paused !== null) {
    return `sink "${sink}" is paused (${handle.paused}); call resumeSink, then try again`
  }
  if (handle.runtime !== null) return null
  return `sink "${sink}" is FAILED (${handle.error ?? "it is being built"}); fix it with putSink, then try again`
}
