/* Lays a card out as a mail. Mail clients drop style sheets, so styles are inline. */
import { identity } from "effect"
import { type Card, fitted, headingOf, omissionOf, plainLines, shorten, VIEW } from "../../shared/destination/card.ts"

const SUBJECT_LENGTH = 160
/** The most bytes of a mail's HTML. Gmail hides what is beyond 102 kB. */
const MAX_HTML_BYTES = 100_000

const COLORS = {
  info: "#0b5cad",
  warning: "#a04f00",
  critical: "#c01c28",
  resolved: "#1a7f37",
  ended: "#57606a",
  retracted: "#57606a",
}
const SMALL = "color:#57606a;font-size:13px"
const RULE = "1px solid #e3e6ea"
const FONT = "-apple-system,'Segoe UI',Roboto,Helvetica,Arial,sans-serif"

const escape = (text: string): string => text.replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`)

const fieldHtml = ({ name, value, url }: Card["fields"][number]): string => {
  const link =
    url === null
      ? ""
      : ` <a href="${escape(url)}" style="color:${COLORS.info};font-size:13px;white-space:nowrap">${VIEW}</a>`
  return `<div style="padding:8px 0;border-top:${RULE}">
<div style="${SMALL}">${escape(name)}</div>
<div>${escape(value)}${link}</div>
</div>`
}

const linkHtml = ({ name, url }: Card["links"][number]): string =>
  `<a href="${escape(url)}" style="display:inline-block;margin:12px 8px 0 0;padding:9px 16px;border:1px solid #c5cbd3;border-radius:6px;color:${COLORS.info};font-weight:600;text-decoration:none">${escape(name)}</a>`

const htmlOf = (card: Card): string => {
  const label = card.state === "active" ? card.severity : card.state
  return `<!doctype html>
<html lang="en">
<head><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1"></head>
<body style="margin:0;padding:12px;background:#f4f5f7">
<table role="presentation" align="center" width="100%" cellpadding="0" cellspacing="0" style="max-width:640px;table-layout:fixed;background:#fff;border:${RULE};border-top:4px solid ${COLORS[label]}">
<tr><td style="padding:20px;color:#1f2328;font:15px/1.45 ${FONT};overflow-wrap:anywhere;word-break:break-word">
<div style="color:${COLORS[label]};font-size:12px;font-weight:700;letter-spacing:.06em">${label.toUpperCase()}</div>
<h1 style="margin:2px 0 8px;font-size:20px;line-height:1.3">${escape(card.title)}</h1>
<p style="margin:0 0 6px;font-size:17px">${escape(card.text)}</p>
<p style="margin:0;${SMALL}">${escape(card.context)}</p>
<div style="margin-bottom:16px">${card.links.map(linkHtml).join("")}</div>
${card.fields.map(fieldHtml).join("\n")}
${card.omitted === 0 ? "" : `<p style="margin:8px 0 0;${SMALL}">${omissionOf(card)}</p>`}
</td></tr>
</table>
</body>
</html>`
}

/**
 * A card as plain text. It is not defanged, because the renderer has defused links from a chain, and those of the
 * operator, such as to a runbook, should work.
 */
const textOf = (card: Card): string => {
  const links = card.links.filter((link) => card.fields.every(({ url }) => url !== link.url))
  const lines = plainLines({ ...card, links }, identity)
  return [headingOf(card), lines[0], lines.slice(1, -1).join("\n"), lines.at(-1)].filter(Boolean).join("\n\n")
}

const ENDINGS = { active: "", resolved: "[Resolved] ", ended: "[Ended] ", retracted: "[Retracted] " }

/** A card's subject line. Its state and title come first, because an inbox shows only the start. Only its text is cut. */
const subjectOf = (card: Card): string => {
  const heading = headingOf({ ...card, title: ENDINGS[card.state] + card.title })
  return shorten(`${heading}: ${card.text}`, Math.max(SUBJECT_LENGTH, heading.length + 1))
}

export const mailOf = (card: Card) =>
  fitted(
    card,
    (card) => ({
      // A client would decode `=?…?=` as an encoded word, which can hold any character.
      subject: subjectOf(card).replaceAll("=?", "= ?"),
      text: textOf(card),
      html: htmlOf(card),
    }),
    ({ html }) => Buffer.byteLength(html) <= MAX_HTML_BYTES,
  )
