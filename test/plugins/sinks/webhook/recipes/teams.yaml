id: alerts
module: webhook
buffer: DURABLE
aggregate: { window_ms: 1000, max_batch: 20 }
throttle: { max_deliveries: 1, window_ms: 15000 }
config:
  url_secret: env:ALERTS_WEBHOOK_URL
  rate_limit: { max_requests: 24, window_ms: 300000 }
  body_template: |
    {%- set text %}
      {%- if type == "retracted" %}Retracted: match {{ match_id[:8] }}
        {%- if reopens %}. {{ reopens.monitor }} is firing again (match {{ reopens.id[:8] }}){% endif %}
      {%- elif type == "reset" %}The database was restored. Recent alerts may repeat or no longer hold.
      {%- else %}
        {%- for m in (matches or [])[:20] or [{"id": id, "monitor": monitor, "event": event, "alert": alert}] %}
          {%- set args = m.event.args %}
          {%- if m.alert %}{{ m.monitor }} is {{ m.alert.status }}
            {%- if m.alert.key %} for {{ m.alert.key[:66] | tojson }}{% endif %}
          {%- else %}{{ m.monitor }}: {{ args.value | units(6) }} USDC from {{ args.from }} to {{ args.to }}
            {%- if args.name %}, name {{ args.name[:64] | tojson }}{% endif %}
          {%- endif %} (match {{ m.id[:8] }}){{ "\n" }}
        {%- endfor %}
        {%- if matches and matches[20] %}and {{ matches | length - 20 }} more{% endif %}
      {%- endif %}
    {%- endset -%}
    {"type": "message", "attachments": [{"contentType": "application/vnd.microsoft.card.adaptive", "content": {
      "type": "AdaptiveCard", "version": "1.2", "body": [
        {%- for line in text | lines -%}
          {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": {{ line | tojson }} }]}{{ "," if not loop.last }}
        {%- endfor -%}
      ]}}]}
