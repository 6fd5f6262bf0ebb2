import { Effect } from "effect"
import { fieldProblems, PluginRefused, resolveField, secretsOf } from "../../../core/plugin/index.ts"
import { resolveTarget, valueOf } from "../../shared/http.ts"
import type { WebhookConfig } from "./config.ts"
import { signingKey } from "./signature.ts"

/** Resolves all references of a config, and reports all problems together. What is `hidden` must never be shown. */
export const resolveConfig = Effect.fnUntraced(function* (config: WebhookConfig) {
  const { problems, target } = yield* resolveTarget("url_secret", config.url_secret ?? config.url ?? "", config.headers)
  const signing = yield* Effect.forEach(config.signing_secrets, (reference, index) =>
    resolveField(`signing_secrets.${index}`, reference, (value) =>
      signingKey(value) === null ? "it is not a Standard Webhooks secret; write whsec_ and base64" : null,
    ),
  )
  const body = yield* Effect.forEach(Object.entries(config.body_secrets ?? {}), ([name, value]) =>
    resolveField(`body_secrets.${name}`, value, () => null).pipe(Effect.map((field) => ({ name, field }))),
  )
  const fields = [...body.map(({ field }) => field), ...signing]
  const more = fieldProblems(fields)
  if (target === null || more.length > 0) return yield* PluginRefused.of([...problems, ...more])
  const { url, headers, secrets } = target
  return {
    url,
    headers,
    keys: signing.flatMap((field) => signingKey(valueOf(field)) ?? []),
    bodySecrets: Object.fromEntries(body.map(({ name, field }) => [name, valueOf(field)])),
    hidden: secretsOf({ url, values: headers, secrets: [...secrets, ...fields.map(valueOf)] }),
  }
})
