import { durationMs } from "./duration.ts"
import type { Gate, GateDefinition } from "./policy.ts"

/** The length of a gate's window in ms; 0 if it has none. */
export const windowOf = (gate: Gate): number => {
  if (gate.type === "edge") return 0
  return "window" in gate ? durationMs(gate.window) : gate.windowMs
}

/** The interval of a gate's reminders in ms; null if it has none. */
export const repeatOf = (gate: GateDefinition | null | undefined): number | null =>
  gate != null && "repeat" in gate ? durationMs(gate.repeat) : null

/**
 * A gate with the keys that releases before c8cbbf5 stored, so that all spellings have one revision and share their
 * state. It has no `repeat`, so that alerts stay open when that changes.
 */
export const normalGate = (gate: GateDefinition): Gate => {
  switch (gate.type) {
    case "threshold":
    case "max_once": {
      const { window, ...rest } = gate
      return { ...rest, windowMs: gate.windowMs ?? durationMs(window!) }
    }
    case "sum":
      return gate
    default: {
      const { repeat: _, ...rest } = gate
      return rest
    }
  }
}

/** Whether a gate's matches are alerts, which fire and resolve. */
export const isAlertGate = ({ type }: Pick<Gate, "type">): boolean => type === "edge" || type === "absence"

/** Whether a gate also observes the events for which the monitor's predicate is false. */
export const observesMisses = (gate: Gate): boolean =>
  gate.type === "edge" || (gate.type === "absence" && gate.opens !== undefined)

/** Whether a gate's keys are known in advance, and have a clock before their first hit. */
export const expectsKeys = (gate: Gate): boolean =>
  gate.type === "absence" && gate.opens === undefined && (gate.by === null || gate.keys !== undefined)
