/* What the runtime must know about the built-in webhook, to tell which sinks put payments at risk. */
import type { SinkDefinition } from "./resource.ts"

export const isWebhook = ({ module }: SinkDefinition): boolean => module === "webhook"

/**
 * Whether a sink is a signed webhook without the key `resets`. Its receiver probably uses `receive`, which handles resets.
 * `resets: false` is a decision, and so does not count.
 */
export const lacksResets = (sink: SinkDefinition): boolean => {
  const secrets = sink.config["signing_secrets"]
  const isSigned = Array.isArray(secrets) && secrets.length > 0
  return isWebhook(sink) && isSigned && sink.resets === undefined
}
