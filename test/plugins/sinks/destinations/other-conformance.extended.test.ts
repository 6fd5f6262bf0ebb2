import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { sinkConformance } from "../../../../core/plugin/index.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import email from "../../../../plugins/sinks/email/index.ts"
import ntfy from "../../../../plugins/sinks/ntfy/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import { startAlertmanager } from "../../../support/destinations/alertmanager.ts"
import { startSmtp } from "../../../support/destinations/email.ts"
import { startNtfy } from "../../../support/destinations/ntfy.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { pluginServices } from "../sink.ts"

/** Each with its service, and the keys that send it to another host instead. */
const CASES = [
  { plugin: pagerduty, start: startPagerDuty(Infinity), at: (host: string) => ({ api_url: `http://${host}` }) },
  { plugin: alertmanager, start: startAlertmanager(), at: (host: string) => ({ urls: [`http://${host}`] }) },
  { plugin: ntfy, start: startNtfy(), at: (host: string) => ({ url: `http://${host}/topic` }) },
  { plugin: email, start: startSmtp(), at: (host: string) => ({ url: `smtp://${host}` }) },
]

describe.each(CASES)("the $plugin.name sink", ({ plugin, start, at }) => {
  it.live("keeps the contract of sinks", () =>
    Effect.gen(function* () {
      const { config } = yield* start
      const stalled = yield* startReceiver()
      stalled.always({ kind: "hang" })
      const checks = sinkConformance({
        plugin,
        environment: pluginServices(),
        config,
        refusedConfigs: [{}, { ...config, x: 1 }, { ...config, ...at("not a host") }],
        failures: [],
        stalled: { ...config, ...at(`127.0.0.1:${stalled.port}`) },
      })
      for (const { effect } of checks) yield* effect
    }),
  )
})
