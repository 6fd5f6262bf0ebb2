import { Array, Effect, Schema } from "effect"
import { secretsOf } from "../../../core/plugin/index.ts"
import { checkBy, makeClient } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below } from "../../shared/destination/settings.ts"
import { Alert, ID_LABEL, type Posted } from "./alert.ts"

/** Keeps a request below 1 MB, the usual limit of a proxy. */
const ALERTS_PER_REQUEST = 50

/** One Alertmanager. `address` may include the path of its API. */
export const makeMember = Effect.fnUntraced(function* (address: string, headers: Readonly<Record<string, string>>) {
  const base = new URL(address.replace(/\/api\/v[12](\/alerts)?\/?(?=$|\?)/, ""))
  const url = below(base, "/api/v2/alerts")
  const name = `Alertmanager at ${url.origin}`
  const client = yield* makeClient({
    service: name,
    advice: "check its address in urls, and the login there or in headers",
    secrets: secretsOf({ url: base, values: headers }),
    rate: yield* makeRate([]),
  })

  const request = (json: ReadonlyArray<Posted>) =>
    Effect.flatMap(client.send({ method: "POST", url, headers, json }), (answer) =>
      answer.ok ? Effect.void : client.fail(answer),
    )

  /** Its open alerts with this key. None if it does not say. */
  const find = (key: string): Effect.Effect<ReadonlyArray<Alert>> => {
    const query = new URL(url)
    query.searchParams.set("filter", `${ID_LABEL}=${JSON.stringify(key)}`)
    return client.send({ method: "GET", url: query, headers }).pipe(
      Effect.map((answer) => answer.json(Schema.Array(Alert))?.filter(({ labels }) => labels[ID_LABEL] === key) ?? []),
      Effect.tapError(({ reason }) =>
        Effect.logWarning(`could not look up the alert ${key}: ${reason}; if it stays open, silence it in ${name}`),
      ),
      Effect.orElseSucceed(() => []),
    )
  }

  return {
    name,
    find,
    check: checkBy(request([])),
    post: (alerts: ReadonlyArray<Posted>) =>
      Effect.forEach(Array.chunksOf(alerts, ALERTS_PER_REQUEST), request, { discard: true }),
  }
})
export type Member = Effect.Success<ReturnType<typeof makeMember>>
