id: alerts
module: webhook
buffer: DURABLE
aggregate: { window_ms: 3000, max_batch: 20 }
throttle: { max_deliveries: 1, window_ms: 3000 }
config:
  url_secret: env:ALERTS_WEBHOOK_URL
  body_secrets:
    chat_id: env:TELEGRAM_CHAT_ID
  body_template: |
    {%- set text %}
      {%- if type == "retracted" %}Retracted: match {{ match_id[:8] }}
        {%- if reopens %}. {{ reopens.monitor }} is firing again (match {{ reopens.id[:8] }}){% endif %}
      {%- elif type == "reset" %}The database was restored. Recent alerts may repeat or no longer hold.
      {%- else %}
        {%- for m in matches or [{"id": id, "monitor": monitor, "event": event, "alert": alert}] %}
          {%- set args = m.event.args %}
          {%- if m.alert %}{{ m.monitor }} is {{ m.alert.status }}
            {%- if m.alert.key %} for {{ m.alert.key[:66] | tojson }}{% endif %}
          {%- else %}{{ m.monitor }}: {{ args.value | units(6) }} USDC from {{ args.from }} to {{ args.to }}
            {%- if args.name %}, name {{ args.name[:64] | tojson }}{% endif %}
          {%- endif %} (match {{ m.id[:8] }}){{ "\n" }}
        {%- endfor %}
      {%- endif %}
    {%- endset -%}
    {"chat_id": "{{ secrets.chat_id }}", "parse_mode": "HTML", "link_preview_options": {"is_disabled": true},
     "text": {{ ("<pre>" ~ text | trim | escape ~ "</pre>") | tojson }} }
