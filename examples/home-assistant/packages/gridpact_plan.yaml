automation:
  - alias: gridpact follow the plan
    mode: restart
    triggers:
      - trigger: state
        entity_id: [sensor.gridpact_meter_battery_mode, sensor.home_surplus]
      - trigger: homeassistant
        event: start
    actions:
      - variables:
          step_kw: 0.2
          current_kw: "{{ states('number.battery_power') | float(0) }}"
          wanted_kw: >-
            {% set plan = 'sensor.gridpact_meter_battery_mode' %}
            {% set battery = state_attr(plan, 'planned_battery_kw') | float(0) %}
            {% set export = state_attr(plan, 'planned_export_kw') | float(0) %}
            {% set surplus = states('sensor.home_surplus') | float(0) %}
            {% set kw = {
              'hold': max(surplus, battery),
              'charge': max(surplus, battery),
              'discharge': max(min(surplus, battery), surplus - export),
            }.get(states(plan), surplus) %}
            {% set limits = states.number.battery_power.attributes %}
            {{ min(max(kw, limits.min), limits.max) | round(3) }}
      - condition: "{{ (wanted_kw - current_kw) | abs >= step_kw or (wanted_kw == 0 and current_kw != 0) }}"
      - action: number.set_value
        target:
          entity_id: number.battery_power
        data:
          value: "{{ wanted_kw }}"
