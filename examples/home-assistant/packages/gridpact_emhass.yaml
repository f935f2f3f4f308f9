rest_command:
  emhass_plan:
    url: !secret emhass_plan_url
    method: post
    content_type: application/json
    timeout: 120
    payload: >-
      {% set connection_kw = 11 %}
      {% set outlook = states.sensor.gridpact_meter_outlook.attributes %}
      {% set first = states('sensor.gridpact_quarter_hour') | int %}
      {% set plan = namespace(buy=[], sell=[], limits={'import': [], 'export': []}) %}
      {% for at in range(first, first + 92 * 900, 900) %}
        {% set hour = outlook.prices[(at - as_timestamp(outlook.prices[0].start) | int) // 3600] %}
        {% set kw = namespace(limits={'import': connection_kw, 'export': connection_kw}) %}
        {% for limit in outlook.limits or [] if as_timestamp(limit.start) <= at < as_timestamp(limit.end) %}
          {% set kw.limits = dict(kw.limits, **{limit.direction: [limit.power_kw, connection_kw] | min}) %}
        {% endfor %}
        {% set plan.buy = plan.buy + [hour.import_price] %}
        {% set plan.sell = plan.sell + [hour.export_price] %}
        {% set plan.limits = {
          'import': plan.limits['import'] + [1000 * kw.limits['import']],
          'export': plan.limits['export'] + [1000 * kw.limits['export']]} %}
      {% endfor %}
      {{ {
        'optimization_time_step': 15, 'prediction_horizon': 92, 'method_ts_round': 'first',
        'load_cost_forecast': plan.buy, 'prod_price_forecast': plan.sell,
        'maximum_power_from_grid': plan.limits['import'], 'maximum_power_to_grid': plan.limits['export'],
        'soc_init': states('sensor.battery_state_of_charge') | float / 100
      } | tojson }}
  emhass_publish:
    url: !secret emhass_publish_url
    method: post
    content_type: application/json
    payload: '{"optimization_time_step": 15, "method_ts_round": "first"}'
template:
  - sensor:
      - name: gridpact quarter hour
        state: "{{ as_timestamp(states('sensor.gridpact_meter_outlook'), 0) | int // 900 * 900 }}"
automation:
  - alias: gridpact plan with EMHASS
    mode: restart
    triggers:
      - trigger: state
        entity_id: sensor.gridpact_quarter_hour
    actions:
      - action: number.set_value
        target:
          entity_id: number.battery_power
        data:
          value: 0
      - condition: "{{ states('sensor.gridpact_quarter_hour') | int(0) > 0 }}"
      - action: rest_command.emhass_plan
        response_variable: planned
      - condition: "{{ planned.status < 300 }}"
      - action: rest_command.emhass_publish
        response_variable: published
      - condition: "{{ published.status < 300 and is_state('sensor.optim_status', 'Optimal') }}"
      - action: number.set_value
        target:
          entity_id: number.battery_power
        data:
          value: "{{ states('sensor.p_batt_forecast') | float / -1000 }}"
