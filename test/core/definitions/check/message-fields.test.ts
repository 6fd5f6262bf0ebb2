import { assert, it } from "vitest"
import { fieldProblems } from "../../../../core/definitions/check/message-fields.ts"
import type { RecordType } from "../../../../core/model/fields.ts"

const record = (fields: RecordType["fields"]): RecordType => ({ kind: "record", fields })

const EVENT = record({
  input: { kind: "bytes" },
  args: { ...record({ value: { kind: "int" } }), forms: { Memo: record({ memo: { kind: "string" } }) } },
  calls: { kind: "list", items: record({ to: { kind: "address" } }) },
})

it.each([
  ["{{ event.args.valeu | units(6) }}", "line 1: event.args has no field valeu; it has value (int), memo (string)"],
  ['A\n{% if event["args"].valeu > 1 %}B{% endif %}', "line 2: event.args has no field valeu"],
  ["{{ event.calls[0].too }}", "event.calls.0 has no field too"],
  ["{{ event.input.size }}", "event.input has no field size"],
  ["{{ args.value }}", "there is no variable args (did you mean event.args?)"],
  ["{{ value }}", "(did you mean event.args.value?)"],
])("refuses %j", (source, problem) => {
  assert.include(fieldProblems(source, [EVENT]).join(), problem)
})

it.each([
  "event.args.valeu {# {{ event.nothing }} #}{% raw %}{{ event.nothing }}{% endraw %}",
  "{{ event.args.memo }} {{ event.calls[0].to }} {{ event.input[:10] }} {{ event.input[0] }} {{ message.text }}",
  '{% if event.token is defined %}{{ event.token.symbol }}{% endif %}{{ event.name | default("") }}',
  "{% for call in event.calls %}{{ loop.index }} {{ call.to }}{% endfor %}",
  "{% set event = matches[0] %}{{ event.monitor }}",
  "{% macro bold(text) %}*{{ text }}*{% endmacro %}{{ bold(sum) }} {{ not true }}",
])("accepts %j", (source) => {
  assert.deepEqual(fieldProblems(source, [EVENT]), [])
})
