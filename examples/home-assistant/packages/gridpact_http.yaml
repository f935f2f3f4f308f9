rest:
  - resource: !secret gridpact_url
    headers:
      Authorization: !secret gridpact_token
    scan_interval: 60
    sensor:
      - name: gridpact meter battery setpoint
        value_template: "{{ value_json.now.battery_kw }}"
        unit_of_measurement: kW
      - name: gridpact meter battery mode
        value_template: "{{ value_json.now.battery_mode }}"
        json_attributes_path: $.now
        json_attributes: [planned_battery_kw, planned_export_kw]
      - name: gridpact meter spare power
        value_template: "{{ value_json.now.spare_power_kw }}"
        unit_of_measurement: kW
      - name: gridpact meter export limit
        value_template: "{{ value_json.now.export_limit_kw }}"
        availability: "{{ value_json is defined and value_json.now.export_limit_kw is not none }}"
        unit_of_measurement: kW
      - name: gridpact meter outlook
        value_template: "{{ value_json.time }}"
        device_class: timestamp
        json_attributes: [schedule, limits, prices]
      - name: Share from neighbours
        value_template: "{{ value_json.share_percent }}"
        availability: "{{ value_json is defined and value_json.share_percent is not none }}"
        unit_of_measurement: "%"
        json_attributes: [price, best_start, best_end, today, forecast]
rest_command:
  gridpact_battery:
    url: !secret gridpact_battery_url
    method: post
    headers:
      Authorization: !secret gridpact_token
    content_type: application/json
    payload: '{"percent": {{ percent }} }'
script:
  gridpact_report_charge:
    sequence:
      - action: rest_command.gridpact_battery
        data:
          percent: "{{ percent }}"
