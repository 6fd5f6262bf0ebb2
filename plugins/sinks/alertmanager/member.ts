import { Array, Effect, Schema } from "effect"
import { secretsOf } from "../../../core/plugin/index.ts"
import { checkBy, makeClient, unproven } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { below } from "../../shared/destination/settings.ts"
import { Alert, ID_LABEL, type Posted } from "./alert.ts"

/** The most alerts of one request. It keeps a request below 1 MB, the usual limit of a proxy. */
const ALERTS_PER_REQUEST = 50

const Receivers = Schema.NonEmptyArray(Schema.Struct({ name: Schema.String }))

/** Makes the client of one Alertmanager. `address` may include the path of its API. */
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

  /** Asks the member for its open alerts with this key. Returns none if it does not say. */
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

  const check = Effect.gen(function* () {
    yield* request([])
    // Many servers accept an empty list. A proxy that allows only posts is no reason to refuse.
    const status = yield* Effect.option(client.send({ method: "GET", url: below(base, "/api/v2/receivers"), headers }))
    if (status._tag === "None" || status.value.json(Receivers) === null) {
      return yield* unproven(`${url.origin} is an Alertmanager, because it does not list its receivers`)
    }
  })

  return {
    name,
    /** The member's URL without the login, which may change. */
    place: `${url.origin}${url.pathname}`,
    find,
    check: checkBy(check),
    post: (alerts: ReadonlyArray<Posted>) =>
      Effect.forEach(Array.chunksOf(alerts, ALERTS_PER_REQUEST), request, { discard: true }),
  }
})
export type Member = Effect.Success<ReturnType<typeof makeMember>>
