import { toFunctionSelector } from "viem/utils"
import { upToDays } from "../../../shared/preset-values.ts"
import type { Inspected } from "../inspection/inspect.ts"
import { DEFAULT_SENTENCE, is, labelOf, preset } from "./preset.ts"

/** The most functions that the template names. With `MAX_NAME_LENGTH`, this keeps it within its limit. */
const MAX_FUNCTIONS = 120
const MAX_NAME_LENGTH = 50

const READ_ONLY = new Set<unknown>(["view", "pure"])

/** The default sentence, with the name of the function in place of its first four bytes. */
const sentenceOf = ({ facts }: Inspected): string => {
  const names = facts.abi
    .filter(({ item, json }) => item.type === "function" && !READ_ONLY.has(json["stateMutability"]))
    .filter(({ item }) => item.name.length <= MAX_NAME_LENGTH)
    .slice(0, MAX_FUNCTIONS)
    .map(({ item, signature }) => `"${toFunctionSelector(signature)}": "${item.name}"`)
  if (names.length === 0) return DEFAULT_SENTENCE
  return [
    `{% set names = { ${names.join(", ")} } -%}`,
    '{% set called = (event.input or "")[:10] -%}',
    '{{ message.text | replace("function " ~ called, names[called]) if called in names else message.text }}',
  ].join("\n")
}

export const failedCalls = preset({
  name: "failed-calls",
  description: "A transaction to a contract, or from an account, reverts.",
  parameters: [
    {
      name: "count",
      description: "how many must fail within window; above 1, the severity is warning instead of info",
      type: "number",
      default: "1",
      range: [1, 1000],
    },
    {
      name: "window",
      description: "the period over which failures are counted",
      type: "duration",
      default: "10m",
      range: upToDays(24),
    },
  ],
  optIn: () => "it reads every block in full, and anybody can make a call fail",
  misfit: () => null,
  generate: (subject, values) => {
    const count = values.count("count", 1000)
    const window = values.duration("window", 24)
    const side = is(subject, "account") ? "from" : "to"
    return [
      {
        title: `Failed transaction ${side} ${labelOf(subject)}`,
        // Anybody can make a call fail, and every busy account has some that do.
        severity: count > 1 ? "warning" : "info",
        selector: { kind: "transaction", [side]: subject.address },
        predicate: "has(status) && status == 'reverted'",
        ...(count > 1 && { gate: { type: "threshold", count, windowMs: window.ms } }),
        message: sentenceOf(subject),
        comments: {
          selector:
            "Reads every block in full, which costs more requests than events do. Calls by other contracts are not seen.",
        },
      },
    ]
  },
})
