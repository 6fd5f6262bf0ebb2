import { defineEntity, p } from "@mikro-orm/core"

/** What a source read about one primary of one fork. */
export const SourceAnswerEntity = defineEntity({
  name: "SourceAnswer",
  tableName: "source_answers",
  properties: {
    network: p.text().primary(),
    key: p.text().fieldName("answer_key").primary(),
    primaryPos: p.bigint("number").fieldName("primary_pos").primary(),
    hash: p.text().primary(),
    keptUntil: p.bigint("number").fieldName("kept_until"),
    value: p.text(),
  },
})
